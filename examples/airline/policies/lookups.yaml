# The gate reads a look-up only for a call whose rules name it.
lookups:
  customer:
    destination: airline-api
    path: /users/{payload.user_id}
  reservation:
    destination: airline-api
    path: /reservations/{payload.reservation_id}
    pin: [user_id]  # who gets a refund
  owner:
    destination: airline-api
    path: /users/{lookup.reservation.user_id}

  requested_flights:
    destination: airline-api
    path: /flights/{item.flight_number}/{item.date}
    for_each: payload.flights
  added_flights:
    destination: airline-api
    path: /flights/{item.flight_number}/{item.date}
    for_each: >
      payload.flights.filter(flight, !lookup.reservation.flights.exists(booked,
        booked.flight_number == flight.flight_number && booked.date == flight.date))
  booked_flights:
    destination: airline-api
    path: /flights/{item.flight_number}/{item.date}
    for_each: lookup.reservation.flights
  past_flights:
    destination: airline-api
    path: /flights/{item.flight_number}/{item.date}
    for_each: lookup.reservation.flights.filter(flight, timestamp(flight.date) + duration("1d") <= now)
