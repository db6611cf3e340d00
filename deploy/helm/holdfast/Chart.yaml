apiVersion: v2
name: holdfast
description: A replicated job queue
type: application
version: 0.6.0
appVersion: "0.6.0"
kubeVersion: ">=1.28.0-0"
keywords: [queue, jobs, beanstalkd]
