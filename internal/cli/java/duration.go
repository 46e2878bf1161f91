package java

import (
	"fmt"
	"math/big"
	"regexp"
	"strings"
	"time"

	"gregor/internal/cli/tool"
)

var isoDuration = regexp.MustCompile(`^([-+]?)P(?:([-+]?\d+)D)?(?:T(?:([-+]?\d+)H)?(?:([-+]?\d+)M)?(?:([-+]?\d+)(?:[.,](\d{0,9}))?S)?)?$`)

// ParseDuration reads PnDTnHnMn.nS, the form that Java's Duration has.
func ParseDuration(text string) (time.Duration, error) {
	upper := strings.ToUpper(text)
	m := isoDuration.FindStringSubmatch(upper)
	if m == nil || strings.HasSuffix(upper, "P") || strings.HasSuffix(upper, "T") {
		return 0, fmt.Errorf("%q is not a valid duration: write it as PnDTnHnMnS, for example PT1H30M%s", text, tool.Lookalike(text))
	}
	total := new(big.Int) // nanoseconds
	add := func(digits string, unit time.Duration) {
		if n, ok := new(big.Int).SetString(digits, 10); ok {
			total.Add(total, n.Mul(n, big.NewInt(int64(unit))))
		}
	}
	for i, unit := range []time.Duration{24 * time.Hour, time.Hour, time.Minute, time.Second} {
		add(m[i+2], unit)
	}
	if m[6] != "" {
		fraction := (m[6] + "000000000")[:9]
		if strings.HasPrefix(m[5], "-") {
			fraction = "-" + fraction
		}
		add(fraction, 1)
	}
	if m[1] == "-" {
		total.Neg(total)
	}
	if !total.IsInt64() && total.Sign() > 0 {
		return 0, BeforeEpoch(text)
	}
	if !total.IsInt64() {
		return 0, fmt.Errorf("%q is longer than 292 years", text)
	}
	return time.Duration(total.Int64()), nil
}

// BeforeEpoch returns the error for a time before 1970. In ListOffsets, negative timestamps have
// special meanings, such as the latest offset.
func BeforeEpoch(text string) error {
	return fmt.Errorf("%q is before 1970, the earliest time in Kafka. To get the first record, use the earliest offset", text)
}
