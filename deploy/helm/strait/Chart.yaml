apiVersion: v2
name: strait
description: Replicator for Apache Kafka
type: application
version: 0.5.0
appVersion: 0.5.0
kubeVersion: ">=1.27.0-0"
