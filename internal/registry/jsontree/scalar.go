package jsontree

import (
	"encoding/json"
	"strings"
	"unicode/utf8"
)

const (
	maxNumberLength   = 1000 // as in Jackson, the Java JSON parser
	maxExponentDigits = 9    // the exponent of a BigDecimal has 32 bits
	// maxLongExponents limits how many numbers in a text may have an exponent of three or more
	// digits. strconv takes a thousand times longer than usual to parse a number such as 5e-324.
	maxLongExponents = 10_000
)

// restOfString parses a string whose opening quote has been consumed.
func (p *parser) restOfString() (string, error) {
	start := p.at - 1
	for !p.take(`"`) {
		if p.at == len(p.text) || p.text[p.at] < ' ' {
			return "", p.expected("the closing quote of a string")
		}
		if !p.take(`\\`) && !p.take(`\"`) {
			p.at++
		}
	}
	quoted := p.text[start:p.at]
	if !strings.Contains(quoted, `\`) && utf8.ValidString(quoted) {
		return quoted[1 : len(quoted)-1], nil
	}
	var s string
	if err := json.Unmarshal([]byte(quoted), &s); err != nil {
		p.at = start
		return "", p.errorf("%v", err)
	}
	return s, nil
}

func (p *parser) number() (*Value, error) {
	start := p.at
	if err := p.skipNumber(); err != nil {
		return nil, err
	}
	if p.at-start > maxNumberLength {
		return nil, p.errorf("a number has more than %d characters", maxNumberLength)
	}
	p.meter.AddIfSlow(p.text[start:p.at])
	return &Value{Kind: Number, Text: p.text[start:p.at]}, nil
}

func (p *parser) skipNumber() error {
	if p.syntax.NonFinite && (p.take("NaN") || p.take("Infinity") || p.take("-Infinity")) {
		return nil
	}
	p.take("-")
	if !p.take("0") && p.takeDigits() == 0 {
		return p.expected("a value")
	}
	if p.take(".") && p.takeDigits() == 0 {
		return p.expected("a digit")
	}
	if !p.take("e") && !p.take("E") {
		return nil
	}
	return p.skipExponent()
}

func (p *parser) skipExponent() error {
	if !p.take("+") {
		p.take("-")
	}
	digits := p.takeDigits()
	if digits == 0 || digits > maxExponentDigits {
		return p.errorf("an exponent must have 1 to %d digits", maxExponentDigits)
	}
	if digits > 2 {
		p.longExponents++
	}
	if p.longExponents > maxLongExponents {
		return p.errorf("more than %d numbers have an exponent of three or more digits", maxLongExponents)
	}
	return nil
}

func (p *parser) takeDigits() int {
	start := p.at
	for p.at < len(p.text) && isDigit(p.text[p.at]) {
		p.at++
	}
	return p.at - start
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }
