package metadata

import "testing"

func TestTheMetadataTopicHasKafkasID(t *testing.T) {
	if got, want := MetadataTopicID.String(), "AAAAAAAAAAAAAAAAAAAAAQ"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
