apiVersion: v2
name: gregor
description: A cluster of gregor, which has Apache Kafka's protocol, formats, tools and guarantees
type: application
# make dist puts in the version.
version: "0.0.0"
appVersion: "0.0.0"
