package zookeeper

import "crypto/subtle"

const (
	passwordBytes = 16

	// superSecret is Apache ZooKeeper's constant ZooKeeperServer.superSecret, which is public
	// despite its name. Using the same value lets clients keep their sessions when Apache ZooKeeper
	// takes over gregor's data directory, or the other way round.
	superSecret = 0xB3415C00
)

// password returns the password that a client must present to resume a session. As in ZooKeeper, it
// is the first 16 bytes of a java.util.Random seeded with session^superSecret.
func password(session int64) []byte {
	const (
		multiplier = 0x5DEECE66D
		mask       = 1<<48 - 1
	)
	seed := (uint64(session^superSecret) ^ multiplier) & mask
	p := make([]byte, 0, passwordBytes)
	for len(p) < passwordBytes {
		seed = (seed*multiplier + 0xB) & mask
		for n, i := uint32(seed>>16), 0; i < 4; i++ {
			p = append(p, byte(n))
			n >>= 8
		}
	}
	return p
}

func checkPassword(session int64, p []byte) bool {
	return session != 0 && subtle.ConstantTimeCompare(p, password(session)) == 1
}
