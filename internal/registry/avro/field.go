package avro

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/internal/registry/jsontree"
)

func (p *parser) fillRecord(n *node, v *jsontree.Value) error {
	fields, err := required(v, "fields", jsontree.Array)
	if err != nil {
		return err
	}
	p.ownRecords = append(p.ownRecords, n)
	n.isError = v.Get("type").Text == "error"
	n.fields = make([]*field, len(fields.Items))
	n.positions = map[string]int{}
	for i, item := range fields.Items {
		written, err := required(item, "name", jsontree.String)
		if err != nil {
			return fmt.Errorf("field %d: %w", i+1, err)
		}
		if err := p.place(n, "field name", written.Text, i); err != nil {
			return err
		}
		n.fields[i], err = p.field(written.Text, item, n.name.space)
		if err != nil {
			return fmt.Errorf("field %q: %w", written.Text, err)
		}
	}
	n.recordShape = recordShape(slices.Collect(maps.Keys(n.positions)))
	return nil
}

func (p *parser) field(name string, v *jsontree.Value, space string) (*field, error) {
	typ, err := p.typeAt(v, "type", space)
	if err != nil {
		return nil, err
	}
	aliases, err := p.aliases(v)
	if err != nil {
		return nil, err
	}
	order, err := orderOf(v.Get("order"))
	if err != nil && !p.stored {
		return nil, err
	}
	if quoted := optionalString(v, "default"); quoted != nil && typ.kind.isFloating() {
		p.meter.AddIfSlow(quoted.Text)
	}
	return &field{
		name:         name,
		aliases:      aliases,
		typ:          typ,
		defaultValue: unquoteNumber(typ, v.Get("default")),
		order:        order,
		annotations:  annotations{optionalString(v, "doc"), propertiesOf(v, fieldReserves)},
	}, nil
}

func orderOf(v *jsontree.Value) (string, error) {
	if v == nil {
		return "", nil
	}
	switch order := strings.ToLower(v.Text); order {
	case "ascending":
		return "", nil
	case "descending", "ignore":
		return order, nil
	}
	return "", errors.New(`"order" must be "ascending", "descending" or "ignore"`)
}

func fieldReserves(key string) bool {
	switch key {
	case "name", "type", "doc", "default", "order", "aliases":
		return true
	}
	return false
}
