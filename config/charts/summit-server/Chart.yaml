apiVersion: v2
name: summit-server
description: A service that is released with Helm alone, as docs/how-to/release-process.md describes.
version: 1.0.0
