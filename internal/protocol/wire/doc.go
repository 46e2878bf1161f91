// Package wire implements Kafka's framing around the message bodies of package kmsg. [FrameReader]
// reads size-limited frames, and [Shapes] validates a message before kmsg decodes it. The busiest
// messages, Produce, Fetch and Metadata, have hand-written codecs; a [FetchResponse] leaves its
// records in their files.
//
// The peer is not trusted: each length is compared with the bytes that have arrived before memory
// is allocated for it.
//
// The caller must Release each frame, and return buffers to the [Pool] from which they came. A
// frame may point into its reader's buffer ([Frame.Borrowed]). Before the next read, the caller
// must finish with that frame, or copy it with [Frame.Own].
package wire
