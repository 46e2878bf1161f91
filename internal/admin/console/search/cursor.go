package search

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

const (
	// maxTokenBytes keeps an address far below the limits of the console and of proxies.
	maxTokenBytes = 800
	// keptCursorBytes limits the memory for the cursors that are too long for an address.
	keptCursorBytes = 4 << 20
	keptPrefix      = "."
)

// ErrStaleCursor reports a token that Cursors.Parse cannot use.
var ErrStaleCursor = errors.New("the address of this page is damaged or too old; start the search again")

// Cursor is the place between two pages of a search.
type Cursor struct {
	// Now is the time of the first page, so that "15m" means the same time on all pages.
	Now time.Time
	// Offsets has the boundary in each partition, or -1 if the partition was not read. The next
	// page of a forward search begins at the boundary, and that of a backward search below it.
	Offsets []int64
}

func (c Cursor) offset(partition int32) int64 {
	if int(partition) < len(c.Offsets) {
		return c.Offsets[partition]
	}
	return -1
}

// Cursors converts between cursors and the tokens that stand for them in an address. A token
// contains the whole cursor if that is short. Long cursors are kept in memory for a while.
type Cursors struct {
	mu        sync.Mutex
	kept      simplelru.LRUCache[string, string]
	keptBytes int
}

// NewCursors returns an empty Cursors.
func NewCursors() *Cursors {
	all := &Cursors{}
	// NewLRU fails only for a size that is not positive.
	all.kept, _ = simplelru.NewLRU(keptCursorBytes/maxTokenBytes, func(_, text string) { all.keptBytes -= len(text) })
	return all
}

// Token returns the token for a cursor in a topic.
func (all *Cursors) Token(topicID [16]byte, c Cursor) string {
	data := binary.AppendVarint(topicID[:], c.Now.UnixMilli())
	for _, offset := range c.Offsets {
		data = binary.AppendVarint(data, offset)
	}
	// The count at the end reveals an address that was cut off.
	text := base64.RawURLEncoding.EncodeToString(binary.AppendVarint(data, int64(len(c.Offsets))))
	if len(text) <= maxTokenBytes {
		return text
	}
	sum := sha256.Sum256(data)
	token := keptPrefix + base64.RawURLEncoding.EncodeToString(sum[:15])
	all.mu.Lock()
	defer all.mu.Unlock()
	all.kept.Remove(token)
	all.kept.Add(token, text)
	all.keptBytes += len(text)
	for all.keptBytes > keptCursorBytes {
		all.kept.RemoveOldest()
	}
	return token
}

// Parse is the inverse of Token. It refuses the token of another topic.
func (all *Cursors) Parse(topicID [16]byte, token string) (Cursor, error) {
	if strings.HasPrefix(token, keptPrefix) {
		all.mu.Lock()
		token, _ = all.kept.Get(token)
		all.mu.Unlock()
	}
	data, err := base64.RawURLEncoding.DecodeString(token)
	if err != nil || len(data) < len(topicID) || [16]byte(data) != topicID {
		return Cursor{}, ErrStaleCursor
	}
	var numbers []int64
	for data = data[len(topicID):]; len(data) > 0; {
		number, size := binary.Varint(data)
		if size <= 0 {
			return Cursor{}, ErrStaleCursor
		}
		numbers = append(numbers, number)
		data = data[size:]
	}
	count := len(numbers) - 2
	if count < 0 || numbers[count+1] != int64(count) {
		return Cursor{}, ErrStaleCursor
	}
	return Cursor{Now: time.UnixMilli(numbers[0]), Offsets: numbers[1 : count+1]}, nil
}
