package rest

import (
	"net/http"
	"strconv"
	"strings"

	"gregor/internal/registry/decide"
)

const (
	mediaV1      = "application/vnd.schemaregistry.v1+json"
	mediaDefault = "application/vnd.schemaregistry+json"
	mediaJSON    = "application/json"
)

func (c *call) negotiate() error {
	hasBody := c.r.Method == http.MethodPost || c.r.Method == http.MethodPut
	if hasBody && !isReadable(c.r.Header.Get("Content-Type")) {
		return decide.Errorf(http.StatusUnsupportedMediaType, "Send the header Content-Type: %s, or %s.", mediaV1, mediaJSON)
	}
	accept := strings.Join(c.r.Header["Accept"], ",")
	if accept == "" {
		return nil
	}
	best := 0.0
	for _, offer := range [...]string{mediaV1, mediaDefault, mediaJSON} {
		if q := quality(accept, offer); q > best {
			best = q
			c.mediaType = offer
		}
	}
	if best == 0 {
		return decide.Errorf(http.StatusNotAcceptable, "The header Accept must allow %s or %s.", mediaV1, mediaJSON)
	}
	return nil
}

func isReadable(contentType string) bool {
	name, _ := cutMediaType(contentType)
	switch name {
	case "", mediaV1, mediaDefault, mediaJSON, "application/octet-stream":
		return true
	}
	return isWildcard(name)
}

// isWildcard reports whether a media range covers all application types. It also accepts the bare
// "*" that Java's HttpURLConnection sends.
func isWildcard(name string) bool { return name == "*/*" || name == "application/*" || name == "*" }

func cutMediaType(text string) (name, parameters string) {
	name, parameters, _ = strings.Cut(text, ";")
	return strings.ToLower(strings.TrimSpace(name)), parameters
}

// quality returns the q value that an Accept header gives to the offered media type. A wildcard
// match scores slightly lower than an exact match.
func quality(accept, offer string) (q float64) {
	for item := range strings.SplitSeq(accept, ",") {
		name, parameters := cutMediaType(item)
		if name == offer {
			return weight(parameters)
		}
		if isWildcard(name) {
			q = max(q, 0.9999*weight(parameters))
		}
	}
	return q
}

func weight(parameters string) float64 {
	for parameter := range strings.SplitSeq(parameters, ";") {
		if text, ok := strings.CutPrefix(strings.TrimSpace(parameter), "q="); ok {
			q, _ := strconv.ParseFloat(text, 64)
			return q
		}
	}
	return 1
}
