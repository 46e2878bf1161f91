package login

import (
	"fmt"
	"testing"

	"gregor/internal/auth/sasl"
	"gregor/internal/metadata"
)

// withUser returns a copy of image in which the user's SCRAM-SHA-256 credential is added or
// replaced.
func withUser(t *testing.T, image *metadata.Image, name, storedKey string, iterations int32) *metadata.Image {
	t.Helper()
	delta := metadata.NewDelta(image)
	user := &metadata.UserScramCredentialRecord{
		Name: name, Mechanism: 1, Salt: []byte("salt of " + name), StoredKey: []byte(storedKey), Iterations: iterations,
	}
	if err := delta.Apply(user); err != nil {
		t.Fatal(err)
	}
	return delta.Image(image.Offset()+1, 1)
}

func TestUnknownNamesLookLikeAllKindsOfUsers(t *testing.T) {
	image := metadata.NewImage("cluster")
	for i, iterations := range []int32{4096, 4096, 4096, 8192} {
		image = withUser(t, image, fmt.Sprint("user", i), fmt.Sprint("key", i), iterations)
	}
	newNode := func() *scramUsers {
		return &scramUsers{mechanism: sasl.ScramSHA256, image: func() *metadata.Image { return image }}
	}
	const names = 2000
	answers := func(node *scramUsers) (all []sasl.ScramCredential) {
		for i := range names {
			c, user, _ := node.find(fmt.Sprint("stranger", i), false)
			if user != "" {
				t.Fatalf("an unknown name is the user %s", user)
			}
			all = append(all, c)
		}
		return all
	}
	differences := func(a, b []sasl.ScramCredential) (n int) {
		for i := range a {
			if string(a[i].Salt) != string(b[i].Salt) || a[i].Iterations != b[i].Iterations {
				n++
			}
		}
		return n
	}
	aboutAQuarter := func(what string, n int) {
		t.Helper()
		if n < names/5 || n > names*3/10 {
			t.Errorf("%d of %d names %s, want about a quarter", n, names, what)
		}
	}

	node := newNode()
	first := answers(node)
	rare := 0
	for _, c := range first {
		if c.Iterations == 8192 {
			rare++
		}
	}
	aboutAQuarter("have the iterations of one user in four", rare)
	if n := differences(first, answers(newNode())); n > 0 {
		t.Errorf("another node answers differently for %d names", n)
	}

	// Adding a user may change the fake credentials of only some unknown names. If it changed them
	// all, the names whose answers stayed the same would be exposed as real users.
	image = withUser(t, image, "user4", "key4", 4096)
	if n := differences(first, answers(node)); n < names/10 || n > names*3/10 {
		t.Errorf("%d of %d names have changed with a fifth user, want about a fifth", n, names)
	}
}

// For an unknown user, the server makes up a SCRAM salt and an iteration count. They must not
// depend on any real password. Otherwise an attacker could compute them for each guessed password,
// and so find the right one offline.
func TestAnswersToStrangersDependOnNoPassword(t *testing.T) {
	answers := func(cluster, password string) (users, ids string) {
		image := withUser(t, metadata.NewImage(cluster), "admin", password, 4096)
		image = withUser(t, image, "ann", password+"2", 8192)
		current := func() *metadata.Image { return image }
		node := &scramUsers{mechanism: sasl.ScramSHA256, image: current, tokens: tokens{password, current}}
		for i := range 50 {
			user, _, _ := node.find(fmt.Sprint("stranger", i), false)
			token, _, _ := node.find(fmt.Sprint("stranger", i), true)
			users += fmt.Sprint(user.Salt, user.Iterations)
			ids += fmt.Sprint(token.Salt, token.Iterations)
		}
		return users, ids
	}
	users, ids := answers("cluster", "one")
	otherUsers, otherIDs := answers("cluster", "two")
	if users != otherUsers {
		t.Error("the answers for unknown users depend on the passwords of others")
	}
	if ids != otherIDs {
		t.Error("the answers for unknown tokens depend on delegation.token.secret.key")
	}
	otherUsers, _ = answers("other", "one")
	if users == otherUsers {
		t.Error("the answers for unknown users can be computed without the id of the cluster")
	}
}

func TestUserOfAControllerLooksLikeAnUnknownOne(t *testing.T) {
	stranger, _, _ := (&scramUsers{mechanism: sasl.ScramSHA256}).find("node", false)
	controller := &scramUsers{
		mechanism: sasl.ScramSHA256, node: newNodeUser(sasl.ScramSHA256, sasl.Credentials{User: "node", Password: "p"}),
	}
	own, user, _ := controller.find("node", false)
	if user != "node" || string(own.Salt) != string(stranger.Salt) {
		t.Errorf("user %q has the salt %s, and would have %s if it did not exist", user, own.Salt, stranger.Salt)
	}
}
