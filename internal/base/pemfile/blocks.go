package pemfile

import (
	"encoding/base64"
	"errors"
	"regexp"
	"strings"
	"sync"
)

// Block is a PEM block.
type Block struct {
	Label   string // for example "CERTIFICATE"
	DEKInfo string // the cipher and the IV of openssl's traditional encryption
	Data    []byte
	Err     error // why the block is damaged
	// IsCommented is set if the BEGIN line is commented out with #.
	IsCommented         bool
	FirstLine, LastLine int
}

// MaxBlocks limits the number of blocks. That many real certificates take more than 8 MB.
const MaxBlocks = 25_000

var (
	boundary = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`-(BEGIN|END)\s*([A-Z][A-Z0-9#.\s]{0,60})-`) })
	// escape matches an escaped line break or tab, as left behind by YAML, JSON and environment
	// variables, and a line continuation.
	escape = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\\+[nrt\s]`) })
	// encryption matches the headers of an encrypted key, even if the line breaks were lost.
	encryption = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^\s*Proc-Type:\s*4,ENCRYPTED\s*DEK-Info:\s*([\w-]+,(?:[[:xdigit:]]{32}|[[:xdigit:]]{16}))`)
	})
)

// Parse returns the blocks in text, also the damaged ones. It does not require line breaks, which
// are lost in the continued lines of a properties file.
func Parse(text string) []Block {
	var (
		blocks   []Block
		open     *Block
		bodyFrom int
		line     = 1
		counted  int
	)
	for _, at := range boundary().FindAllStringSubmatchIndex(text, 2*MaxBlocks+1) {
		line += strings.Count(text[counted:at[0]], "\n")
		before := strings.TrimRight(text[counted:at[0]], "-")
		counted = at[0]
		found := Block{
			Label:       strings.Join(strings.Fields(text[at[4]:at[5]]), " "),
			IsCommented: strings.HasSuffix(strings.TrimRight(before, " \t"), "#"),
			FirstLine:   line,
		}
		begins := text[at[2]:at[3]] == "BEGIN"
		switch {
		case open != nil && begins:
			open.LastLine = line - 1
			blocks = append(blocks, *open)
		case open != nil:
			open.LastLine = line
			open.decode(strings.Trim(text[min(bodyFrom, at[0]):at[0]], "-"), found.Label)
			blocks = append(blocks, *open)
		case !begins:
			found.Err = errors.New("it has no BEGIN line")
			blocks = append(blocks, found)
		}
		open = nil
		if begins {
			found.Err = errors.New("it has no END line")
			open, bodyFrom = &found, at[1]
		}
		if len(blocks) == MaxBlocks {
			return []Block{{Label: "CERTIFICATE", FirstLine: line, Err: errors.New("the text has too many blocks")}}
		}
	}
	if open != nil {
		open.LastLine = line + strings.Count(text[counted:], "\n")
		blocks = append(blocks, *open)
	}
	return blocks
}

// decode sets the data of a block from the text between its BEGIN and END.
func (b *Block) decode(body, endLabel string) {
	if endLabel != b.Label {
		b.Err = errors.New("its END line is that of another block")
		return
	}
	body = escape().ReplaceAllString(body, "\n")
	if headers := encryption().FindStringSubmatch(body); headers != nil {
		b.DEKInfo = headers[1]
		body = body[len(headers[0]):]
	}
	data, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(strings.Join(strings.Fields(withoutHeaders(body)), ""), "="))
	b.Data, b.Err = data, nil
	if err != nil || len(data) == 0 {
		b.Data, b.Err = nil, errors.New("it is not base64")
	}
}

// withoutHeaders removes the leading "Name: value" lines from the body of a PEM block.
func withoutHeaders(body string) string {
	for {
		body = strings.TrimSpace(body)
		end := strings.IndexAny(body, "\r\n")
		if end < 0 || !strings.Contains(body[:end], ":") {
			return body
		}
		body = body[end:]
	}
}
