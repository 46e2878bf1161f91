package archive

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/metadata/backupwire"
	"gregor/internal/tiered/inventory"
	"gregor/internal/tiered/packed"
)

const (
	generationsFolder = "generations/"
	// AllTopics is the selection of a generation that has all topics.
	AllTopics = "all"
)

// Entry is what the key of a generation says.
type Entry struct {
	// Number gives the order of the generations, even if clocks differ. Runs at the same time may
	// take the same number, and then At gives their order.
	Number   int64
	At       time.Time
	Checksum string
	// Selection is AllTopics, or stands for an expression; see [SelectionWord].
	Selection string
	Cluster   string // see [ClusterWord]
}

// SelectionWord returns the word that stands for an expression of topics in keys.
func SelectionWord(expression string) string {
	if expression == "" {
		return AllTopics
	}
	return packed.Checksum([]byte(expression))[:12]
}

func (e Entry) name() string {
	return fmt.Sprintf("%012d_%s_%s_%s_%s%s", e.Number, e.At.UTC().Format(packed.KeyTime), e.Checksum, e.Selection, e.Cluster,
		packed.Suffix)
}

// Key returns the key of a generation in the store.
func (a *Archive) Key(e Entry) string { return a.prefix + Folder + generationsFolder + e.name() }

func parseEntry(name string) (e Entry, ok bool) {
	parts := strings.SplitN(strings.TrimSuffix(name, packed.Suffix), "_", 5)
	if len(parts) != 5 {
		return e, false
	}
	// Parse errors can be ignored, because the result is formatted again and compared with the
	// name.
	e = Entry{Checksum: parts[2], Selection: parts[3], Cluster: parts[4]}
	e.Number, _ = strconv.ParseInt(parts[0], 10, 64)
	e.At, _ = time.Parse(packed.KeyTime, parts[1])
	return e, e.name() == name && plainWord.MatchString(e.Cluster) && plainWord.MatchString(e.Selection)
}

// Entries lists the generations, the newest first.
func (a *Archive) Entries(ctx context.Context) (entries []Entry, _ error) {
	for object, err := range a.list(ctx, generationsFolder) {
		if err != nil {
			return nil, err
		}
		if e, ok := parseEntry(object.Key); ok {
			entries = append(entries, e)
		}
	}
	slices.Reverse(entries)
	return entries, nil
}

// ErrNoGenerations is wrapped by the error of [Archive.NoGenerations].
var ErrNoGenerations = errors.New("there is no complete backup")

// NoGenerations returns the error for an archive without a generation.
func (a *Archive) NoGenerations() error { return fmt.Errorf("%w in %s", ErrNoGenerations, a) }

// Read downloads a generation. The error wraps [ErrDamaged] if the object is damaged.
func (a *Archive) Read(ctx context.Context, e Entry) (*Generation, error) {
	g, err := packed.ReadChecked(ctx, a.store, a.Key(e), e.Checksum, decodeGeneration)
	if err == nil {
		g.Entry = e
	}
	return g, err
}

// NextNumber returns the number that follows those of all generations.
func (a *Archive) NextNumber(ctx context.Context) (int64, error) {
	entries, err := a.Entries(ctx)
	if err != nil || len(entries) == 0 {
		return 1, err
	}
	return entries[0].Number + 1, nil
}

// Write stores a generation, and returns the size of its object. The caller must have seen all its
// pieces in a listing.
//
// The number is what [Archive.NextNumber] returned before g.At. So g follows the generations that
// were complete by then, whatever their clocks say. Among the others it takes its place by its
// time: a slow backup must not pass for newer than one that has overtaken it.
func (a *Archive) Write(ctx context.Context, g *Generation, number int64) (sizeBytes int64, _ error) {
	g.Version = formatVersion
	g.Key = a.Fingerprint()
	g.At = g.At.UTC().Truncate(time.Millisecond)
	content, err := packed.Encode(g)
	if err != nil {
		return 0, err
	}
	entries, err := a.Entries(ctx)
	if err != nil {
		return 0, err
	}
	g.Entry = Entry{
		Number: numberAmong(entries, number, g.At), At: g.At, Checksum: packed.Checksum(content),
		Selection: SelectionWord(g.Selection), Cluster: ClusterWord(g.ClusterID),
	}
	sizeBytes = int64(len(content))
	return sizeBytes, inventory.Retry(ctx, func() error { return a.store.Put(ctx, a.Key(g.Entry), bytes.NewReader(content), sizeBytes) })
}

// numberAmong returns the number of a generation, given the entries with the newest first. It is
// above those of all earlier generations, unless that would put it after a later one.
func numberAmong(entries []Entry, least int64, at time.Time) int64 {
	number := least
	for _, e := range slices.Backward(entries) {
		switch {
		case e.Number < least:
		case e.At.After(at):
			return e.Number
		default:
			number = e.Number + 1
		}
	}
	return number
}

const secretsPurpose = "secrets"

// SealSecrets encrypts secrets for a generation. The archive must encrypt.
func (a *Archive) SealSecrets(secrets *backupwire.Secrets) ([]byte, error) {
	text, err := json.Marshal(secrets)
	return a.keys.seal(nil, text, secretsPurpose), err
}

// OpenSecrets returns the secrets of a generation, or nil if it has none.
func (a *Archive) OpenSecrets(g *Generation) (secrets *backupwire.Secrets, _ error) {
	if g.Secrets == nil {
		return nil, nil
	}
	text, err := a.keys.open(bytes.Clone(g.Secrets), secretsPurpose)
	if err == nil {
		err = json.Unmarshal(text, &secrets)
	}
	if err != nil {
		return nil, fmt.Errorf("the users in %s: %w", a.Key(g.Entry), err)
	}
	return secrets, nil
}
