apiVersion: v2
name: objects
description: Deploys the objects in its values.
version: 0.1.0
