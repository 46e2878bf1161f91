package zk

import (
	"maps"
	"testing"
)

// TestApachesToolTakesOverNoPlantedCredential: a tool closes the znodes while no controller could correct the copy.
func TestApachesToolTakesOverNoPlantedCredential(t *testing.T) {
	t.Parallel()
	second := credential("second")
	for changed, want := range map[string]map[string]string{
		sha256Name: {sha256Name: second},
		sha512Name: {sha256Name: credential("first"), sha512Name: second},
	} {
		t.Run(changed, func(t *testing.T) {
			r := newProtectedRoot(t)
			r.changes().inLog(1, "first")
			r.mirror.Close()
			r.setACL(usersPath, openACL)
			r.setACL(annsPath, openACL)
			r.changes().writeUnannounced(map[string]string{sha256Name: credential("planted"), sha512Name: credential("planted")})
			r.protectByTool()

			_, values, err := r.owner.readConfig(t.Context(), annsPath)
			r.succeeds(err)
			values[changed] = second
			r.succeeds(r.owner.multi(t.Context(), ops{r.owner.set(annsPath, configJSON(values), anyVersion)}))
			r.succeeds(r.owner.ensure(t.Context(), changePrefix+"0", []byte(`{"version":2,"entity_path":"users/ann"}`)))
			r.changes().applyAll()
			r.settle()
			_, copied, err := r.owner.readConfig(t.Context(), annsPath)
			r.succeeds(err)
			if got := settingsOf(r.image, annsPath); !maps.Equal(got, want) || !maps.Equal(copied, want) {
				t.Errorf("the user has %v, and its copy %v, want %v", got, copied, want)
			}
		})
	}
}

func TestWithheldSettingsAreNotChecked(t *testing.T) {
	r := newProtectedRoot(t)
	r.mirror.Close()
	r.succeeds(r.owner.ensure(t.Context(), brokerConfigsPath+"/2", configJSON(map[string]string{"old": "planted"})))
	r.setACL(brokerConfigsPath, openACL)
	change := configChange{Entity: "brokers/2", Set: map[string]string{"new": "1"}}
	_, _, err := r.owner.announce(t.Context(), change, func(before, after map[string]string) error {
		if before["old"] != withheld || !maps.Equal(after, change.Set) {
			t.Errorf("the check sees %v, and then %v", before, after)
		}
		return nil
	})
	r.succeeds(err)
}
