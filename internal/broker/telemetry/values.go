package telemetry

import (
	"iter"
	"math"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
)

// Value is one number that a client has pushed.
type Value struct {
	Name       string
	Attributes string // "key=value,key=value"
	Number     float64
}

// The protobuf field numbers on the path from OpenTelemetry's MetricsData to a data point and its
// attributes.
const (
	resourceMetrics, scopeMetrics, metricsOfScope = 1, 2, 2
	metricName, metricGauge, metricSum            = 1, 5, 7
	dataPoints                                    = 1
	pointDouble, pointInt, pointAttributes        = 4, 6, 7
	attributeKey, attributeValue, stringValue     = 1, 2, 1
	intValue                                      = 3
)

// Values yields the gauges and sums of a push. It skips data that it cannot decode.
func (p *Push) Values() iter.Seq[Value] {
	return func(yield func(Value) bool) {
		for _, metric := range fields(p.Metrics, resourceMetrics, scopeMetrics, metricsOfScope) {
			name := string(slices.Concat(fields(metric, metricName)...))
			for _, point := range append(fields(metric, metricGauge, dataPoints), fields(metric, metricSum, dataPoints)...) {
				v := Value{Name: name, Attributes: attributes(point)}
				if n, size := protowire.ConsumeFixed64(slices.Concat(fields(point, pointDouble)...)); size > 0 {
					v.Number = math.Float64frombits(n)
				} else if n, size := protowire.ConsumeFixed64(slices.Concat(fields(point, pointInt)...)); size > 0 {
					v.Number = float64(int64(n))
				} else {
					continue
				}
				if !yield(v) {
					return
				}
			}
		}
	}
}

func attributes(point []byte) string {
	var pairs []string
	for _, a := range fields(point, pointAttributes) {
		value := string(slices.Concat(fields(a, attributeValue, stringValue)...))
		if n, size := protowire.ConsumeVarint(slices.Concat(fields(a, attributeValue, intValue)...)); size > 0 {
			value = strconv.FormatInt(int64(n), 10)
		}
		pairs = append(pairs, string(slices.Concat(fields(a, attributeKey)...))+"="+value)
	}
	slices.Sort(pairs)
	return strings.Join(pairs, ",")
}

// fields returns the bytes of all fields at a path in a protocol buffer.
func fields(message []byte, path ...protowire.Number) (found [][]byte) {
	if len(path) == 0 {
		return [][]byte{message}
	}
	for {
		number, kind, size := protowire.ConsumeField(message)
		if size < 0 {
			return found
		}
		if number == path[0] {
			_, _, tag := protowire.ConsumeTag(message)
			value := message[tag:size]
			if kind == protowire.BytesType {
				value, _ = protowire.ConsumeBytes(value)
			}
			found = append(found, fields(value, path[1:]...)...)
		}
		message = message[size:]
	}
}
