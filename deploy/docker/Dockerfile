# Built from the root of the repository: docker build -f deploy/docker/Dockerfile -t gache:0.9.0 .
# The SDK runs on the builder's own processor and compiles for the one that the image is for (--platform linux/arm64).
FROM --platform=$BUILDPLATFORM mcr.microsoft.com/dotnet/sdk:11.0 AS build
# Without a default: the builder sets it only then.
ARG TARGETARCH
# An x64 builder makes native code for an x64 image, and needs a linker for that. All others compile ahead for the runtime.
RUN if [ "$TARGETARCH $(uname -m)" = "amd64 x86_64" ]; then \
        apt-get update && apt-get install -y --no-install-recommends gcc libc6-dev && echo portable >/code; \
    else echo ahead >/code; fi
WORKDIR /source
COPY . .
RUN dotnet publish src/Programs.proj -c Release -o /app -a $TARGETARCH -p:GacheCode=$(cat /code) -p:GacheInstalled=true -p:RunAnalyzers=false
# Native code contains the runtime, so it needs the runtime's notices, too.
RUN cp LICENSE /app/ && bash deploy/notices $([ -e /app/gache.dll ] || echo --runtime) >/app/THIRD-PARTY-NOTICES.txt

# In place of Redis's image: docker build --target redis
FROM mcr.microsoft.com/dotnet/aspnet:11.0 AS redis
# Redis's volumes belong to 999. This comes first, because the package would give the user another number.
RUN groupadd -r -o -g 999 redis && useradd -r -o -u 999 -g redis redis && mkdir -p /data && chown redis:redis /data
RUN apt-get update && apt-get install -y --no-install-recommends redis-tools && rm -rf /var/lib/apt/lists/*
COPY --from=build /app /app
COPY deploy/docker/redis-entrypoint /usr/local/bin/docker-entrypoint.sh
RUN cd /usr/local/bin && chmod 755 docker-entrypoint.sh && ln -sf /usr/bin/redis-cli valkey-cli \
    && for name in gache redis-server valkey-server; do ln -sf /app/gache $name; done
ENV DOTNET_EnableDiagnostics=0 GACHE_PROTECTED_MODE=no
VOLUME /data
WORKDIR /data
EXPOSE 6379
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["redis-server"]

# The last target is the default.
FROM mcr.microsoft.com/dotnet/aspnet:11.0
# A volume mounted at /data starts with its owner. Nothing else is written to, so the root file system may be read-only.
RUN mkdir /data && chown 1654:1654 /data
COPY --from=build /app /app
# For operators: docker exec CONTAINER gache cluster show
RUN ln -s /app/gache /usr/local/bin/gache
# A restore needs temporary files, and /tmp may be read-only or in memory.
ENV DOTNET_EnableDiagnostics=0 TMPDIR=/data
USER 1654:1654
EXPOSE 8000 7000 9000
ENTRYPOINT ["/app/gache"]
CMD ["--listen", "0.0.0.0", "--advertise", "127.0.0.1", "--raft-dir", "/data/gache"]
