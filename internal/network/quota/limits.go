package quota

import "gregor/internal/metadata"

// The names of the quotas.
const (
	ProducerByteRate       = "producer_byte_rate"
	ConsumerByteRate       = "consumer_byte_rate"
	RequestPercentage      = "request_percentage"
	ControllerMutationRate = "controller_mutation_rate"
)

// Client is who sent a request.
type Client struct {
	User string // the name in the principal
	ID   string // client id
}

// Entity is what a quota is set for: a user, a client id, or both.
type Entity struct{ User, Client Part }

// Part is one part of an Entity. The zero Part is a part that the entity does not have.
type Part struct {
	Name    string
	Default bool // all that have no quota of their own
}

// Limits has the quotas of one name.
type Limits map[Entity]float64

// ReadLimits returns the quotas of a name.
func ReadLimits(image *metadata.Image, name string) Limits {
	l := Limits{}
	l.Update(metadata.NewImage(""), image, name)
	return l
}

// Update turns the quotas of one image into those of a later one, at the cost of their difference.
func (l Limits) Update(before, image *metadata.Image, name string) {
	for old, now := range image.QuotasSince(before) {
		if e, _, ok := limitOf(old, name); ok {
			delete(l, e)
		}
		if e, limit, ok := limitOf(now, name); ok {
			l[e] = limit
		}
	}
}

// limitOf returns the limit of a name, if q has one for a user or a client id. q may be nil.
func limitOf(q *metadata.Quota, name string) (e Entity, limit float64, ok bool) {
	if q == nil {
		return e, 0, false
	}
	for _, part := range q.Entity {
		p := Part{Default: part.EntityName == nil}
		if part.EntityName != nil {
			p.Name = *part.EntityName
		}
		switch part.EntityType {
		case "user":
			e.User = p
		case "client-id":
			e.Client = p
		}
	}
	limit, ok = q.Values[name]
	return e, limit, ok && e != Entity{}
}

// find returns the quota of a client: the first that exists of Kafka's eight levels. Clients with the same shares use it together. A client
// without an id has only the quotas of its user, as in Kafka.
func (l Limits) find(c Client) (limit float64, shares Client, ok bool) {
	user, id, all := Part{Name: c.User}, Part{Name: c.ID}, Part{Default: true}
	levels := [...]struct {
		entity Entity
		shares Client
	}{
		{Entity{user, id}, c},
		{Entity{user, all}, c},
		{Entity{User: user}, Client{User: c.User}},
		{Entity{all, id}, c},
		{Entity{all, all}, c},
		{Entity{User: all}, Client{User: c.User}},
		{Entity{Client: id}, Client{ID: c.ID}},
		{Entity{Client: all}, Client{ID: c.ID}},
	}
	for i := range levels {
		level := &levels[i]
		if c.ID == "" && (level.entity.Client.Default || level.entity.User == Part{}) {
			continue
		}
		if limit, ok = l[level.entity]; ok {
			return limit, level.shares, true
		}
	}
	return 0, Client{}, false
}
