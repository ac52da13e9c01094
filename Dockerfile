# The image of all programs: dynamo-node (the entry point), dynamo-operator and dynamoctl.
#
#   docker build --tag dynamo:0.4.0 .
#   docker build --tag dynamo:0.4.0 --build-arg PRESET=release .     without packaging/optimize, in a third of the time
#   docker build --tag dynamo-local:0.4.0 --target local .           in place of DynamoDB Local
#
# It runs as user 65532, needs no capability and no writable root file system: only the
# data folder, /var/lib/dynamo, is written to. The storage and transport contract tests
# run in the build, because Debian 13's RocksDB is another than Debian 12's.
FROM debian:trixie-slim AS build
ARG PRESET=optimized
ARG JOBS=2
WORKDIR /dynamo
COPY packages ./
RUN ./packages install build test
COPY . .
ENV CCACHE_DIR=/ccache
RUN --mount=type=cache,id=dynamo-ccache,target=/ccache \
    if [ ${PRESET} = optimized ]; then CMAKE_BUILD_PARALLEL_LEVEL=${JOBS} packaging/optimize; fi && \
    cmake --preset ${PRESET} && \
    cmake --build build/${PRESET} --parallel ${JOBS} --target programs contract_test && \
    build/${PRESET}/tests/contract/contract_test --gtest_brief=1
RUN image/runtime_root /image build/${PRESET}/bin/dynamo-node build/${PRESET}/bin/dynamoctl \
      $(ls build/${PRESET}/bin/dynamo-operator 2>/dev/null) && \
    mkdir -p /home/dynamodblocal/data

FROM scratch AS runtime
# The libraries have licences of their own, whose texts are in /usr/share/doc.
LABEL org.opencontainers.image.title="dynamo" \
      org.opencontainers.image.description="Amazon's Dynamo as a Kubernetes-native service: node, operator and command line" \
      org.opencontainers.image.version="0.4.0" \
      org.opencontainers.image.licenses="Apache-2.0 AND LicenseRef-Debian-packages"
COPY --from=build /image /
USER 65532:65532
WORKDIR /var/lib/dynamo
# Clients: HTTP, Protocol Buffers; other nodes; administration, health and metrics.
EXPOSE 8098 8087 8099 8091
ENTRYPOINT ["/usr/local/bin/dynamo-node"]

# The user and the folders are those of DynamoDB Local's image, for the volumes of existing Compose files.
FROM runtime AS local
LABEL org.opencontainers.image.title="dynamo-local"
COPY --from=build --chown=1000:1000 /home/dynamodblocal /home/dynamodblocal
USER 1000:1000
WORKDIR /home/dynamodblocal
ENV DYNAMO_LISTEN_ADDRESS=0.0.0.0 DYNAMO_INSECURE=true
EXPOSE 8000
HEALTHCHECK --interval=2s CMD ["/usr/local/bin/dynamoctl", "status"]
ENTRYPOINT ["/usr/local/bin/dynamo-node", "--local"]

# The last stage is the default.
FROM runtime
