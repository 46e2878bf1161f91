package recordjson

import "testing"

func TestAllRecordSchemasParse(t *testing.T) {
	all := Records()
	if len(all) < 50 {
		t.Fatalf("%d records", len(all))
	}
	v := all["ConsumerGroupMemberMetadataValue"].Versions[0]
	f := v.Fields[len(v.Fields)-1]
	if f.Name != "classicMemberMetadata" || f.Tag != 0 || f.fallback != "{}" || !f.Schema.nullable ||
		f.Schema.Fields[1].Schema.element.Fields[1].Schema.Kind != "bytes" || !v.tagged {
		t.Errorf("%+v", f)
	}
	v = all["GroupMetadataValue"].Versions[3]
	if v.tagged || v.Fields[5].Schema.Compact || !v.Fields[2].Schema.nullable {
		t.Errorf("%+v", v)
	}
	v = all["ConsumerGroupCurrentMemberAssignmentValue"].Versions[0].Fields[3].Schema
	if !v.Compact || v.element.Fields[2].fallback != "[]" || !v.element.Fields[2].Schema.nullable || !v.element.Fields[2].Schema.Compact {
		t.Errorf("%+v", v.element.Fields[2])
	}
}
