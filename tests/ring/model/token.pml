/* One epoch: the token between its members, as ring/core/token does it.
 *
 * A link loses, repeats, delays and reorders (more than a PAIR socket does). A hop is sent once. Its ack only feeds
 * the failure detector, and is left out. An open round gathers votes; its candidate closes it at once or, while the token rests there, later;
 * decides it in the next slot, puts the result on the token, mostly with the next open round, and takes it off after one
 * lap. It may also hold the token and decide the next round with the same votes; then one lap tells both results. A member
 * may end and start again: the new incarnation is in no view.
 *
 * With STAMPS, the members are strict: each may bid once in a round, with a timestamp from 1 to STAMPS, and then stands
 * against a later candidate unless the token is full. The writer then takes the result along with its next round, or
 * syncs and starts an ack lap, in which nobody opens a round, or gives up waiting. A candidate keeps every bid that
 * is with the token, and puts it back when the token next passes. Without STAMPS, the epoch is fast.
 *
 * Sizes:   NODES, HOPS (the epoch ends there), RESTARTS, KEEPS (how often a token is held); HOLDERS_ALONE checks only that there is one holder
 * Breaks:  NO_HOP_FILTER   a hop that the link repeats is taken again
 *          NO_INCARNATION  a restarted member takes what comes to its old link address
 *          EARLY_RESULT_OFF  the writer takes a result off before its lap is over
 *          KEEP_FORGETS    a token that was held tells only the last result
 *          NO_VOTE_CHECK   a holder that is not the candidate closes the round as well
 *          LATEST_WINS     a member stands against an earlier timestamp
 *          LOSER_KEEPS     a member that has lost the vote does not put the bids back
 *          EARLY_ACK_LAP   a writer that gives up waiting for its sync says that the round is durable
 */
#ifndef NODES
#define NODES 3
#endif
#ifndef HOPS
#define HOPS 9
#endif
#ifndef RESTARTS
#define RESTARTS 1
#endif
#ifndef KEEPS
#define KEEPS 1
#endif
#ifdef HOLDERS_ALONE   /* looks for two holders only, not for what follows from it */
#define CHECK(what) skip
#else
#define CHECK(what) assert(what)
#endif
#define NOBODY 7
#define VOTES ((1 << NODES) - 1)

typedef Token { byte hop; byte candidate; byte votes; byte result[NODES] }

chan link[NODES] = [2] of { byte, byte, byte, byte, byte, byte };   /* link[k] leads to k: hop, candidate, votes, results */
Token held[NODES], sent[NODES];   /* hop 0: none */
byte last_hop[NODES];
byte tip[NODES];                  /* rounds this node has applied */
bool member[NODES];               /* the process that the view names */
byte restarts, keeps;
byte first[NODES];                /* result[k] on the token tells the rounds from first[k] on */
byte decided;                     /* the segment's word */
byte voted;                       /* ghost: who really voted in the open round */
byte stamp[NODES];                /* the bids of the open round, 0: none; kept here because there is only one token */
byte keeper[NODES];               /* 1 + the member that keeps each bid; 0: it is with the token */
bool no_room;                     /* the token is full */
bool ack_lap;                     /* the token says that its result is durable */
bool synced;                      /* ghost: the writer has waited for the sync of the last round */
hidden byte i, held_by;

#if NODES == 2
#define R2(t) 0
#define SET_R2(t, value) skip
#else
#define R2(t) t.result[2]
#define SET_R2(t, value) t.result[2] = value
#endif

inline clear(t) { t.hop = 0; t.candidate = 0; t.votes = 0; t.result[0] = 0; t.result[1] = 0; SET_R2(t, 0) }

inline one_holder() {
    i = 0; held_by = 0;
    do :: i < NODES -> held_by = held_by + (held[i].hop != 0 -> 1 : 0); i++ :: else -> break od;
    assert(held_by <= 1)
}

inline forward(k) {
    sent[k].hop = held[k].hop + 1; sent[k].candidate = held[k].candidate; sent[k].votes = held[k].votes;
    sent[k].result[0] = held[k].result[0]; sent[k].result[1] = held[k].result[1];
    SET_R2(sent[k], R2(held[k]));
    clear(held[k])
}

#ifdef LATEST_WINS
#define BEATS(k, c) (stamp[c] == 0 || stamp[k] > stamp[c])
#else
#define BEATS(k, c) (stamp[c] == 0 || stamp[k] < stamp[c] || (stamp[k] == stamp[c] && k < c))
#endif

inline vote(k) {
#ifdef STAMPS
    if
    :: stamp[k] == 0 ->
        stamp[k] = 1;
        do :: stamp[k] < STAMPS -> stamp[k]++ :: break od
    :: stamp[k] == 0 -> no_room = 1
    :: true
    fi;
    if
    :: !no_room && stamp[k] != 0 && BEATS(k, held[k].candidate) -> held[k].candidate = k; held[k].votes = 0; voted = 0
    :: else
    fi;
    i = 0;
    do
    :: i < NODES ->
        if
        :: held[k].candidate == k && stamp[i] != 0 && keeper[i] == 0 -> keeper[i] = k + 1
#ifndef LOSER_KEEPS
        :: held[k].candidate != k && keeper[i] == k + 1 -> keeper[i] = 0
#endif
        :: else
        fi;
        i++
    :: else -> break
    od;
#endif
    held[k].votes = held[k].votes | (1 << k); voted = voted | (1 << k)
}

/* The writer's bid sorts first, unless the token was full, and no other member still keeps a bid. */
inline check_winner(k) {
    i = 0;
    do
    :: i < NODES -> CHECK(no_room || stamp[i] == 0 || (stamp[k] != 0 && stamp[k] * NODES + k <= stamp[i] * NODES + i)); i++
    :: else -> break
    od;
    do :: i > 0 -> i--; CHECK(keeper[i] == 0 || keeper[i] == k + 1); keeper[i] = 0; stamp[i] = 0 :: else -> break od;
    no_room = 0
}

proctype node(byte k) {
    byte hop, candidate, votes, r0, r1, r2;
    bool deciding;
    byte to = (k + 1) % NODES;
    do
    /* send */
    :: atomic { sent[k].hop != 0 && nfull(link[to]) && hop == 0 ->
            link[to]!sent[k].hop, sent[k].candidate, sent[k].votes, sent[k].result[0], sent[k].result[1], R2(sent[k]);
            clear(sent[k]) }
    /* the network loses, or brings any of those on their way, and may bring it again later */
    :: atomic { nempty(link[k]) && !deciding ->
            if
            :: link[k]?hop, candidate, votes, r0, r1, r2
            :: len(link[k]) > 1 -> link[k]?hop, candidate, votes, r0, r1, r2;
               link[k]!hop, candidate, votes, r0, r1, r2; link[k]?hop, candidate, votes, r0, r1, r2
            fi;
            if :: link[k]!hop, candidate, votes, r0, r1, r2 :: true fi;
            if
            :: true                                                 /* lost */
#ifdef NO_INCARNATION
            :: true ->
#else
            :: member[k] ->
#endif
#ifdef NO_HOP_FILTER
                if
                :: held[k].hop == 0 ->
#else
                if
                :: hop > last_hop[k] && held[k].hop == 0 ->
#endif
                    last_hop[k] = hop;
                    held[k].hop = hop; held[k].candidate = candidate; held[k].votes = votes;
                    held[k].result[0] = r0; held[k].result[1] = r1; SET_R2(held[k], r2);
                    one_holder();                                   /* S1 within the epoch */
                    held[k].result[k] = 0;                          /* made its lap */
                    i = 0;
                    do
                    :: i < NODES ->
                        CHECK(held[k].result[i] <= tip[k] || !member[k] || first[i] <= tip[k] + 1 ||
                               held[k].result[(i + 1) % NODES] + 1 >= first[i] ||
                               held[k].result[(i + 2) % NODES] + 1 >= first[i]);   /* no result is missed */
                        i++
                    :: else -> break
                    od;
                    i = 0;
                    do :: i < NODES -> if :: held[k].result[i] > tip[k] -> tip[k] = held[k].result[i] :: else fi; i++ :: else -> break od
                :: else
                fi
            fi;
            hop = 0; candidate = 0; votes = 0; r0 = 0; r1 = 0; r2 = 0 }
    /* serve */
    :: atomic { held[k].hop != 0 && held[k].hop < HOPS && !deciding ->
            if
            :: ack_lap && held[k].result[0] + held[k].result[1] + R2(held[k]) != 0 ->
                CHECK(synced && tip[k] == decided);                 /* S2: the member acks its clients */
                forward(k)
            :: ack_lap && held[k].result[0] + held[k].result[1] + R2(held[k]) == 0 ->   /* back at the writer */
                ack_lap = 0; synced = 0;
                held[k].candidate = k; voted = 0; vote(k); forward(k)
            :: !ack_lap && held[k].candidate == NOBODY ->
                if
                :: held[k].candidate = k; voted = 0; vote(k); forward(k)   /* open a round */
                :: forward(k)
                fi
#ifdef NO_VOTE_CHECK
            :: held[k].candidate != NOBODY && held[k].candidate != k ->
                held[k].votes = held[k].votes | (1 << k); voted = voted | (1 << k); deciding = 1
#endif
            :: held[k].candidate != NOBODY && held[k].candidate != k ->
                vote(k);
                forward(k)
            :: held[k].candidate == k ->
                held[k].votes = held[k].votes | (1 << k); voted = voted | (1 << k);
                deciding = 1
            fi }
    /* close the round: all members voted */
    :: atomic { deciding && held[k].hop != 0 ->
            CHECK(voted == VOTES && held[k].votes == VOTES);
            check_winner(k);
            if
            :: CHECK(decided == tip[k]);                            /* nobody else used the slot */
               decided++;
               tip[k]++;
#ifdef KEEP_FORGETS
               first[k] = decided;
#else
               if :: held[k].result[k] == 0 -> first[k] = decided :: else fi;
#endif
               held[k].result[k] = decided
            :: true                                                 /* nothing new: no slot */
            fi;
            if
            :: keeps < KEEPS -> keeps++                             /* the votes stand for the next round, too */
            :: true ->
                held[k].votes = 0;
                if
                :: held[k].candidate = NOBODY                          /* somebody found no capacity: another opens */
#ifdef STAMPS
                :: held[k].candidate = k; voted = 0; vote(k)           /* the next round takes the result along */
                :: held[k].result[k] != 0 -> held[k].candidate = NOBODY; synced = 1; ack_lap = 1
#ifdef EARLY_ACK_LAP
                :: held[k].result[k] != 0 -> held[k].candidate = NOBODY; ack_lap = 1
#endif
#else
                :: held[k].candidate = k; voted = 0                    /* the lap of the result gathers the next votes */
#endif
                fi;
                deciding = 0;
#ifdef EARLY_RESULT_OFF
                held[k].result[k] = 0;
#endif
                forward(k)
            fi }
    /* ends and starts again */
    :: atomic { restarts < RESTARTS && member[k] ->
            restarts++; member[k] = 0;
            clear(held[k]); clear(sent[k]); last_hop[k] = 0; deciding = 0;
            tip[k] = decided }
    od
}

init {
    atomic {
        i = 0;
        do :: i < NODES -> member[i] = 1; i++ :: else -> break od;
        held[0].hop = 1; held[0].candidate = 0; last_hop[0] = 1; voted = 0;
        forward(0);                                                 /* the first round may be empty */
        i = 0;
        do :: i < NODES -> run node(i); i++ :: else -> break od
    }
}
