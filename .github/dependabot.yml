# Renews what is pinned: actions by commit, base images by digest, and packages.
version: 2
updates:
  - {package-ecosystem: github-actions, directory: /, schedule: {interval: weekly}}
  - {package-ecosystem: docker, directory: /, schedule: {interval: weekly}}
  # These two change pyproject.toml and package*.json. Run `make lock` or `make ui` on their branches.
  - {package-ecosystem: pip, directory: /, schedule: {interval: weekly}, versioning-strategy: increase-if-necessary}
  - {package-ecosystem: npm, directory: /daemon/server/dashboard/ui, schedule: {interval: weekly}}
