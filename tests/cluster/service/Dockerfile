# The runtimes of the services in this directory. The tests mount the programs from a ConfigMap.
FROM node:26-trixie-slim AS node
WORKDIR /src
RUN npm install prom-client@15

FROM python:3.15-slim-trixie
COPY --from=node /usr/local/bin/node /usr/local/bin/node
COPY --from=node /src/node_modules /node_modules
COPY --from=eclipse-temurin:25-jdk /opt/java/openjdk /opt/java
ENV PATH=/opt/java/bin:$PATH
RUN pip install --no-cache-dir grpcio gunicorn prometheus-client
