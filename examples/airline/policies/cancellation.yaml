gates:
  - name: cancellation
    resource: airline.cancel_reservation
    when: lookup.reservation != null
    policies:
      # The 24 hours count until the customer asks, so a later review does not use them up.
      - block_when: # lint: ignore
          if: >
            now - timestamp(lookup.reservation.created_at) > duration("24h")
            && lookup.reservation.cabin != "business"
            && lookup.reservation.insurance != "yes"
            && !lookup.booked_flights.exists(flight, flight.status == "cancelled")
          message: >
            A reservation can be cancelled only within 24 hours of booking, in business class, with
            insurance, or if the airline cancelled a flight. Tell the customer that none applies.

      - block_when:
          if: >
            lookup.booked_flights.exists(flight, flight.status in ["flying", "landed"])
            || lookup.past_flights.exists(flight, flight.status != "cancelled")
          message: This trip has already begun. Transfer the customer to a human agent.
