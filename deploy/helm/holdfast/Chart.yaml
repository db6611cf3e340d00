apiVersion: v2
name: holdfast
description: A replicated job queue
type: application
version: 0.5.0
appVersion: "0.5.0"
kubeVersion: ">=1.28.0-0"
keywords: [queue, jobs, beanstalkd]
