apiVersion: v2
name: quorum-gate
description: A checkpoint between AI agents and the systems that they write to
type: application
version: 0.4.0
appVersion: 0.4.0
kubeVersion: ">=1.28.0-0"
