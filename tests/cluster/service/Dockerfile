# The runtimes of the services in this directory. The tests mount the programs from a ConfigMap.
FROM node:20-bookworm-slim AS node
WORKDIR /src
RUN npm install prom-client@15

FROM python:3.11-slim-bookworm
COPY --from=node /usr/local/bin/node /usr/local/bin/node
COPY --from=node /src/node_modules /node_modules
COPY --from=eclipse-temurin:17-jdk /opt/java/openjdk /opt/java
ENV PATH=/opt/java/bin:$PATH
RUN pip install --no-cache-dir grpcio gunicorn prometheus-client
