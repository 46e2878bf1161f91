package dumplog

import (
	"gregor/internal/cli/tool"
)

func Command() tool.Command {
	return tool.Command{
		Name: "dump-log", Script: "kafka-dump-log", Summary: "Print segments, indexes and snapshots of a log directory.",
		Raw: true, Build: buildDumpLog,
	}
}

// options are the options of kafka-dump-log.
type options struct {
	*tool.Flags
	files, printData, deep, skipMetadata *tool.Flag
	verifyOnly, sanityOnly               *tool.Flag
	maxMessageSize, maxBytes             *tool.Flag
	keyDecoder, valueDecoder             *tool.Flag
	offsets, transactions, metadata      *tool.Flag
	shareState, remoteMetadata           *tool.Flag
}

func buildDumpLog(flags *tool.Flags) tool.Action {
	flags.About = "This tool helps to parse a log file and dump its contents to the console, useful for debugging a seemingly corrupt log segment."
	flags.Examples = []string{
		"kafka-dump-log.sh --files data/orders-0/00000000000000000000.log --print-data-log",
		"kafka-dump-log.sh --files data/orders-0/00000000000000000000.index,data/orders-0/00000000000000000000.timeindex --verify-index-only",
		"kafka-dump-log.sh --files data/__consumer_offsets-3/00000000000000000000.log --offsets-decoder --skip-record-metadata",
		"kafka-dump-log.sh --files data/__cluster_metadata-0/00000000000000000000.log --cluster-metadata-decoder --output json",
	}
	f := &options{Flags: flags}
	const stringDecoder = "org.apache.kafka.tools.api.StringDecoder"
	f.files = f.String("files", "file1,file2,...",
		"The data and index files to dump: .log, .checkpoint, .index, .timeindex, .snapshot, .txnindex.").Required()
	f.printData = f.Switch("print-data-log", "Print the records' contents. Set by every decoder option.")
	f.deep = f.Switch("deep-iteration", "Open every batch and print its records. Set by --print-data-log.")
	f.skipMetadata = f.Switch("skip-record-metadata", "Skip metadata when printing records. This flag also skips control records.")
	f.verifyOnly = f.Switch("verify-index-only", "Verify an index without printing its content.")
	f.sanityOnly = f.Switch("index-sanity-check",
		"Only make the check that a broker makes when it starts to see whether an index needs to be rebuilt.")
	f.maxMessageSize = f.Int("max-message-size", "size", "Size of the largest message.").Default("5242880")
	f.maxBytes = f.Int("max-bytes", "size", "Read at most this many bytes of a .log file.").Default("2147483647")
	f.keyDecoder = f.String("key-decoder-class",
		"class", "How to print keys: StringDecoder, IntegerDecoder, LongDecoder or DefaultDecoder of org.apache.kafka.tools.api.").
		OptionalArg().Default(stringDecoder)
	f.valueDecoder = f.String("value-decoder-class", "class", "How to print values; as for keys.").OptionalArg().Default(stringDecoder)
	f.offsets = f.Switch("offsets-decoder", "The records are those of __consumer_offsets.")
	f.transactions = f.Switch("transaction-log-decoder", "The records are those of __transaction_state.")
	f.metadata = f.Switch("cluster-metadata-decoder", "The records are those of __cluster_metadata.")
	f.shareState = f.Switch("share-group-state-decoder", "The records are those of __share_group_state.")
	f.remoteMetadata = f.Switch("remote-log-metadata-decoder", "The records are those of __remote_log_metadata.")
	f.Output()
	return f.run
}

func (f *options) decoder() (decoder, error) {
	switch {
	case f.offsets.Seen():
		return offsetsDecoder().decode, nil
	case f.transactions.Seen():
		return transactionDecoder().decode, nil
	case f.metadata.Seen():
		return metadataDecoder, nil
	case f.remoteMetadata.Seen():
		return remoteMetadataDecoder, nil
	case f.shareState.Seen():
		return shareStateDecoder().decode, nil
	}
	key, err := fieldDecoder(f.keyDecoder.Value())
	if err != nil {
		return nil, err
	}
	value, err := fieldDecoder(f.valueDecoder.Value())
	if err != nil {
		return nil, err
	}
	return plainDecoder(key, value), nil
}
