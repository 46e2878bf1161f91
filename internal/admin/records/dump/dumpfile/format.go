// Package dumpfile writes and reads the files of gregor dump. docs/reference/dump.md describes the
// format.
//
// A file is a signature and a sequence of frames: a [Header], the record batches, and a [Trailer].
// Each checksum covers the file from its first byte on, so a frame is valid only at its own place
// in its own file. The length of a frame has a checksum of its own, so that a damaged length never
// causes an allocation.
//
// Every later release must read version 1. A new JSON field that readers may ignore needs no new
// version; every other change does.
package dumpfile

import (
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	"gregor/internal/registry/client"
	"gregor/internal/registry/framing"
)

const (
	signature = "gregor dump\n"
	version   = 1

	kindHeader  = 'H'
	kindBatch   = 'B'
	kindTrailer = 'T'

	versionBytes   = 2
	frameHeadBytes = 5 // the kind and the length
	checksumBytes  = 4
	partitionBytes = 4

	maxFrameBytes = 256 << 20
	maxPartitions = 1_000_000
	bufferBytes   = 256 << 10
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Header describes the topic that was dumped.
type Header struct {
	Topic             string `json:"topic"`
	ClusterID         string `json:"clusterId"`
	CreatedMs         int64  `json:"createdMs"`
	Partitions        int32  `json:"partitions"`
	ReplicationFactor int16  `json:"replicationFactor"`
	// Settings were set on the topic, and Defaults were inherited from its brokers. Both are empty
	// if the user was not allowed to read them.
	Settings map[string]string `json:"settings,omitempty"`
	Defaults map[string]string `json:"defaults,omitempty"`
}

func (h Header) check() error {
	if h.Partitions < 1 || h.Partitions > maxPartitions || h.ReplicationFactor < 1 {
		return fmt.Errorf("the topic has %d partitions with %d replicas each", h.Partitions, h.ReplicationFactor)
	}
	return nil
}

// Trailer has what is known only after the last record.
type Trailer struct {
	Records int64 `json:"records"`
	Catalog
}

// Catalog has the schemas of a topic.
type Catalog struct {
	// Schemas lists each schema after the schemas that it refers to.
	Schemas []Schema `json:"schemas,omitempty"`
	// Keys and Values map the ids and guids that records use, as text, to indexes of Schemas.
	Keys   map[string]int `json:"keys,omitempty"`
	Values map[string]int `json:"values,omitempty"`
	// Levels maps the suffixes of the topic's subjects to their compatibility levels.
	Levels map[string]string `json:"levels,omitempty"`
	// Unresolved counts the keys and values that seem to name a schema, but got none.
	Unresolved int64 `json:"unresolved,omitempty"`
}

// Schema is one version of a subject in the registry of the source.
type Schema struct {
	client.Version
	// Suffix, such as "-value", follows the name of the new topic in the schema's new subject. A
	// schema without a suffix keeps its subject.
	Suffix string `json:"suffix,omitempty"`
	// Imports has an index of Catalog.Schemas for each of the schema's references.
	Imports []int `json:"imports,omitempty"`
}

func (c Catalog) check() error {
	for i, s := range c.Schemas {
		isMissing := func(imported int) bool { return imported < 0 || imported >= i }
		if len(s.Imports) != len(s.References) || slices.ContainsFunc(s.Imports, isMissing) {
			return fmt.Errorf("a reference of schema %d is missing", s.ID)
		}
	}
	for _, used := range []map[string]int{c.Keys, c.Values} {
		for name, index := range used {
			if _, err := framing.ParseName(name); err != nil || index < 0 || index >= len(c.Schemas) {
				return errors.New("a schema that the records use is missing")
			}
		}
	}
	return nil
}
