package dumplog

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strings"

	"gregor/internal/cli/tool"
)

func (f *options) run(ctx context.Context, io tool.IO) error {
	decode, err := f.decoder()
	if err != nil {
		return err
	}
	printData := false
	for _, g := range []*tool.Flag{
		f.printData, f.offsets, f.transactions, f.metadata, f.remoteMetadata, f.shareState, f.keyDecoder, f.valueDecoder,
	} {
		printData = printData || g.Seen()
	}
	out := bufio.NewWriterSize(io.Out, 64<<10)
	d := &dumper{
		ctx: ctx, deep: printData || f.deep.Seen(), printData: printData, decode: decode,
		verifyOnly: f.verifyOnly.Seen(), sanityOnly: f.sanityOnly.Seen(),
		maxMessageSize: int64(f.maxMessageSize.Int()), maxBytes: int64(f.maxBytes.Int()), errors: dumpErrors{},
	}
	hasSkipped := false
	d.skip = func(text string) {
		// Flush first, so that standard output and standard error appear in order on a terminal.
		_ = out.Flush()
		fmt.Fprintln(io.Err, text)
		hasSkipped = true
	}
	if f.JSON() {
		d.print = &jsonPrinter{w: out}
	} else {
		d.print = &textPrinter{w: out, skipMetadata: f.skipMetadata.Seen()}
	}
	for _, file := range strings.Split(f.files.Value(), ",") {
		known, err := d.dump(file)
		if err != nil {
			d.print.end()
			_ = out.Flush()
			return fmt.Errorf("%s: %w", file, err)
		}
		if !known {
			d.skip("Ignoring unknown file " + file)
		}
	}
	d.print.end()
	if err := out.Flush(); err != nil {
		return err
	}
	d.errors.print(io.Err)
	// In a dump, a mismatch is a part of the result. Compaction leaves gaps between offsets.
	delete(d.errors, nonConsecutive)
	return tool.FailIf(hasSkipped || d.verifyOnly && len(d.errors) > 0)
}

// dumper goes through files and hands what it finds to a printer.
type dumper struct {
	ctx                    context.Context
	print                  printer
	deep, printData        bool
	decode                 decoder
	skip                   func(why string) // reports a file that cannot be printed
	verifyOnly, sanityOnly bool
	maxMessageSize         int64
	maxBytes               int64
	errors                 dumpErrors
}

// dump prints one file. known is false if the file's suffix is not recognized.
func (d *dumper) dump(file string) (known bool, err error) {
	read := map[string]func(string) error{
		".log": d.dumpSegment, ".checkpoint": d.dumpSegment, ".index": d.dumpOffsetIndex, ".timeindex": d.dumpTimeIndex,
		".snapshot": d.dumpProducers, ".txnindex": d.dumpTransactions,
	}[filepath.Ext(file)]
	if read == nil {
		d.print.begin(file)
		d.print.finish()
		return false, nil
	}
	if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
		return true, fs.ErrNotExist
	}
	d.print.begin(file)
	defer d.print.finish()
	return true, read(file)
}

// unlimited is the value of --max-bytes that means no limit.
const unlimited = math.MaxInt32
