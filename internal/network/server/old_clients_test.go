package server

import (
	"fmt"
	"testing"
	"time"
)

func TestListOfOldClientsIsBoundedAndForgets(t *testing.T) {
	var list oldClients
	now := time.Now()
	for i := range 3 * maxOldUses {
		list.note(OldUse{ClientID: fmt.Sprint(i)}, fmt.Sprint("host", i), now)
	}
	all := list.recent(now)
	others := all[OldUse{ClientID: otherClients}]
	if len(all) != maxOldUses+1 || others.requests != 2*maxOldUses || len(others.hosts) != maxOldHosts {
		t.Errorf("got %d entries, and %+v for the other clients", len(all), others)
	}
	if left := list.recent(now.Add(servedLasts + time.Second)); len(left) > 0 {
		t.Errorf("%d entries have not expired", len(left))
	}
}
