apiVersion: v2
name: ember-cluster
description: A store that speaks the Redis Cluster protocol, with an HTTP control plane.
type: application
version: &version 0.9.0
appVersion: *version
kubeVersion: ">=1.30.0-0"
keywords: [redis, redis-cluster, key-value, raft]
