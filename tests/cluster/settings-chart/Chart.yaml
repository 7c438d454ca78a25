apiVersion: v2
name: settings
description: One workload with one ConfigMap.
version: 0.1.0
