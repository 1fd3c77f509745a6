apiVersion: v2
name: beachdb
description: A BeachDB cluster that forms and heals itself, with an optional continuous backup
type: application
# Both versions are that of VERSION.txt.
version: 0.6.0
appVersion: "0.6.0"
kubeVersion: ">=1.25.0-0"
keywords: [database, key-value, redis]
