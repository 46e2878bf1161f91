// Package metashell implements kafka-metadata-shell, which presents a cluster's metadata as a tree
// of directories and files. The function load replays a snapshot and log segments into an image,
// and rootNode builds the tree from that image.
//
// The shell only reads. Unlike Kafka's tool it does not lock the log directory, so it works next to
// a running node and never prevents a node from starting. The files do not record the high
// watermark, so the shell may show the effect of uncommitted records.
package metashell
