router: traefik
image: {tag: v1}
canary: {enabled: false, tag: v1, weight: 0}
annotations: {}
# The spec of the pods for each tag.
pods: {}
