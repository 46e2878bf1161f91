package listeners

import (
	"testing"
	"testing/synctest"

	"gregor/internal/config"
	"gregor/test/kit"
)

func TestNodeKeepsItsCredentialsWhileTheirFileIsSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProtectedPair(t, jaasSection("", `username="a" password="p"`))
		current := p.set.followNodeLogin(config.Listener{Name: "IN"})
		answerAgain := kit.Silence(t, p.jaas)
		if client, err := current(); client == nil || err != nil {
			t.Errorf("the credentials are lost: %v", err)
		}
		answerAgain()
		p.write("damaged {")
		if _, err := current(); err == nil {
			t.Error("the file is not read again")
		}
	})
}
