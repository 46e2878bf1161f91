package assign

import "slices"

// Uniform assigns each partition to one subscriber, and moves few partitions. The result is
// balanced: no partition could move to a subscriber that has at least two partitions fewer than its
// owner.
func Uniform(members []Member, sizes Sizes) []Tasks {
	pools := poolsOf(members)
	if isOnePool(pools, members) {
		return spread(hadOf(members), pools[0].topics, sizes, 1)
	}
	// Pools with few subscribers come first, because they leave the least choice.
	slices.SortStableFunc(pools, func(a, b *pool) int { return len(a.members) - len(b.members) })
	u := newUniform(len(members), pools, sizes)
	for i, m := range members {
		u.keep(i, m)
	}
	for p := range pools {
		u.fill(p)
	}
	u.levelAll()
	result := make([]Tasks, len(members))
	for _, held := range u.held {
		for i, tasks := range held {
			result[i] = append(result[i], tasks...)
		}
	}
	return sortAll(result)
}

// uniform is an assignment in progress for members with different subscriptions. Topics that have
// the same subscribers form a pool. The fields refer to members and pools by their indexes.
type uniform struct {
	pools         []*pool
	poolOfTopic   map[string]int
	poolsOfMember [][]int
	numbers       numbering

	// taken is true for each task that stays with its current owner. The index is the task's
	// number.
	taken []bool
	held  []map[int]Tasks // the assigned tasks, indexed by pool and member
	load  []int           // the number of tasks of each member
}

func newUniform(members int, pools []*pool, sizes Sizes) *uniform {
	u := &uniform{pools: pools, poolOfTopic: map[string]int{}, poolsOfMember: make([][]int, members), load: make([]int, members)}
	var topics []string
	for at, p := range pools {
		u.held = append(u.held, map[int]Tasks{})
		topics = append(topics, p.topics...)
		for _, topic := range p.topics {
			u.poolOfTopic[topic] = at
		}
		for _, i := range p.members {
			u.poolsOfMember[i] = append(u.poolsOfMember[i], at)
		}
	}
	u.numbers = newNumbering(topics, sizes)
	u.taken = make([]bool, u.numbers.count)
	return u
}

func (u *uniform) give(t Task, pool, member int) {
	u.held[pool][member] = append(u.held[pool][member], t)
	u.load[member]++
}

func (u *uniform) loadOf(member int) int { return u.load[member] }

// keep gives a member its previous partitions, if they still exist, it still subscribes to them,
// and no other member has kept them.
func (u *uniform) keep(member int, m Member) {
	for _, t := range byPartition(m.Had) {
		number, exists := u.numbers.of(t)
		_, subscribed := slices.BinarySearch(m.Topics, t.Set)
		if exists && subscribed && !u.taken[number] {
			u.taken[number] = true
			u.give(t, u.poolOfTopic[t.Set], member)
		}
	}
}

// fill assigns the partitions that still have no owner, each to the least loaded subscriber. It
// handles one pool: a set of topics that have the same subscribers.
func (u *uniform) fill(pool int) {
	idle := newQueue(u.pools[pool].members, u.loadOf)
	for _, t := range u.numbers.sizes.tasks(u.pools[pool].topics...) {
		number, _ := u.numbers.of(t)
		if !u.taken[number] {
			i := idle.pop()
			u.give(t, pool, i)
			idle.push(i)
		}
	}
}

// levelAll moves partitions from more loaded to less loaded members, until no move is possible. It
// terminates because each move lowers the sum of the squared loads. After the first pass it looks
// only at the topics of members whose load has changed.
func (u *uniform) levelAll() {
	pools := indexes(len(u.pools))
	for len(pools) > 0 {
		var changed []int
		for _, pool := range pools {
			changed = append(changed, u.level(pool)...)
		}
		slices.Sort(changed)
		pools = pools[:0]
		for _, member := range slices.Compact(changed) {
			pools = append(pools, u.poolsOfMember[member]...)
		}
		slices.Sort(pools)
		pools = slices.Compact(pools)
	}
}

// level evens out one pool, a set of topics with the same subscribers. It moves partitions from the
// most loaded members to the least loaded ones. It returns the members whose load has changed,
// possibly with duplicates.
//
// Givers and receivers come from two priority queues. A member can be in both, and a move updates
// only one of its entries. The stale entry is harmless, because no member both gives and receives:
//
//   - A move requires the two loads to differ by at least 2.
//   - The highest load only falls, so a member that has given stays within 1 of it.
//   - The lowest load only rises, so a member that has received stays within 1 of it.
func (u *uniform) level(pool int) (changed []int) {
	members := u.pools[pool].members
	held := u.held[pool]
	holders := slices.DeleteFunc(slices.Clone(members), func(i int) bool { return len(held[i]) == 0 })
	idle := newQueue(members, u.loadOf)
	busy := newQueue(holders, func(i int) int { return -u.load[i] })
	for !busy.isEmpty() {
		from := busy.pop()
		to := idle.pop()
		if u.load[from] < u.load[to]+2 {
			break
		}
		last := len(held[from]) - 1
		u.give(held[from][last], pool, to)
		held[from] = held[from][:last]
		u.load[from]--
		idle.push(to)
		if last > 0 {
			busy.push(from)
		}
		changed = append(changed, from, to)
	}
	return changed
}
